# sanitizers.bash - collects sanitizer reports in files, because tests rarely check the stderr or the status of a background process.

tsan_suppressions=${BASH_SOURCE[0]%/*}/tsan.supp
[[ $tsan_suppressions == /* ]] || tsan_suppressions=$PWD/$tsan_suppressions

# sanitizers_report_to PREFIX: makes each program that starts from now on write its report to PREFIX.PID.
# With handle_abort, a failed ASSERT is a report too. With handle_sigill, so is a trap of UBSan.
sanitizers_report_to() {
	local common=halt_on_error=1:exitcode=99:handle_abort=1:handle_sigill=1:log_path=$1
	export SANITIZER_LOG=$1
	export ASAN_OPTIONS=$common:detect_leaks=1:detect_stack_use_after_return=1:strict_string_checks=1
	export UBSAN_OPTIONS=$common:print_stacktrace=1
	export TSAN_OPTIONS=$common:suppressions=$tsan_suppressions
}

# sanitizers_take_reports PREFIX: prints and removes the reports in PREFIX.*. Succeeds if there was one.
sanitizers_take_reports() {
	local file status=1
	for file in "$1".*; do
		[ -e "$file" ] || continue
		# A process that is killed during its leak check can leave a remark that is no report.
		grep -qsE 'Sanitizer|runtime error' "$file" || continue
		echo "*** sanitizer report ${file##*/}"
		sed '/^Shadow bytes around/,$d' "$file"
		rm -f "$file"
		status=0
	done
	return "$status"
}
