# tests/containerfile.bash - a substitute for podman in tests/packages. It carries out a Containerfile in debootstrap roots, and
# starts the entry point in a chroot. It fails on any instruction or option that it does not know. It needs tests/roots.bash.
# Stages, images and volumes are directories in $images.

podman() {
	case $1 in
	build) build_containerfile "${@:2}" ;;
	run) run_image "${@:2}" ;;
	*) unsupported "$1" ;;
	esac
}

unsupported() { echo "the substitute for podman does not support: $*" >&2; exit 1; }

build_containerfile() { # -f FILE -t TAG CONTEXT
	local instruction rest words root settings=$images/$4.settings
	[[ $# = 5 && $1 = -f && $3 = -t ]] || unsupported build "$@"
	# shellcheck disable=SC2162  # without -r, read joins continued lines
	while read instruction rest <&3; do
		read -ra words <<<"$rest"
		case $instruction in
		'' | '#'*) ;;
		FROM)
			[[ ${words[0]} == */@(debian:13|gcc:16-trixie) ]] || unsupported FROM "$rest"
			root=$images/${words[2]:-$4}
			make_root "$roots/trixie-base" trixie
			cp -a "$roots/trixie-base" "$root"
			mount_root "$root"
			[[ ${words[0]} != */gcc:* ]] || copy_gcc "$root"
			: >"$settings"
			;;
		RUN) in_root "$root" sh -c "$rest" 3<&- ;;
		ADD) tar -xzf "$(compgen -G "$5/${words[0]}")" -C "$root${words[1]}" ;;
		COPY) cp "$images/${words[0]#--from=}${words[1]}" "$root${words[2]}" ;;
		USER | ENV | VOLUME | EXPOSE | ENTRYPOINT) echo "$instruction $rest" >>"$settings" ;;
		*) unsupported "$instruction" ;;
		esac
	done 3<"$2"
}

image_setting() { sed -n "s/^$2 //p" "$images/$1.settings"; } # TAG INSTRUCTION

# Replaces the calling shell. The entry point runs in the network namespace $container_network, so a port cannot be remapped.
run_image() { # [-e NAME | -p PORT:PORT/PROTOCOL | -v VOLUME:PATH]... TAG
	local tag=${!#} root=$images/${!#} volume environment entry_point user
	read -ra environment <<<"$(image_setting "$tag" ENV)"
	while [ $# -gt 1 ]; do
		case $1 in
		-e) environment+=("$2=${!2}") ;;
		-p) [[ ${2#*:} == "${2%:*}"/* && ${2#*:} == "$(image_setting "$tag" EXPOSE)" ]] || unsupported "$1 $2" ;;
		-v)
			[ "${2#*:}" = "$(image_setting "$tag" VOLUME)" ] || unsupported "$1 $2"
			volume=$images/${2%:*}.volume
			[ -e "$volume" ] || cp -a "$root${2#*:}" "$volume"
			mount --bind "$volume" "$root${2#*:}"
			;;
		*) unsupported "$1" ;;
		esac
		shift 2
	done
	mapfile -t entry_point < <(image_setting "$tag" ENTRYPOINT | jq -r '.[]')
	user=$(image_setting "$tag" USER)
	exec nsenter --net="$container_network" chroot "$root" setpriv --reuid="$user" --regid="$user" --init-groups \
		env -i PATH=/usr/sbin:/usr/bin "${environment[@]}" "${entry_point[@]}"
}
