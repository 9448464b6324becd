/* pool_fit.c - see pool_fit.h. */
#include "stores/pool/pool_fit.h"

/* A daemon with another obstacle may have the tag, even if it is down. Its store must not go to other hosts then. */
static bool all_lack_tag(const struct pool_census *census)
{
	for (enum pool_obstacle obstacle = 0; obstacle < POOL_OBSTACLES; obstacle++)
		if (obstacle != OBSTACLE_TAG && census->daemons[obstacle] > 0)
			return false;
	return census->daemons[OBSTACLE_TAG] > 0;
}

/* Whether the pool may soon have three hosts: one is down, or --expect counts one that has not started yet. */
static bool awaits_hosts(const struct pool_census *census)
{
	uint64_t daemons = 0;

	for (enum pool_obstacle obstacle = 0; obstacle < POOL_OBSTACLES; obstacle++)
		daemons += census->daemons[obstacle];
	return daemons < POOL_REPLICAS_DEFAULT || census->daemons[OBSTACLE_DOWN] > 0;
}

bool pool_fit_lower(const struct pool_census *census, struct store_settings *settings)
{
	uint64_t hosts = census->daemons[OBSTACLE_NONE];

	if (settings->tag[0] != '\0' && all_lack_tag(census)) {
		store_settings_set_text(settings, SETTING_ON, bytes_of_text(""));
		return true;
	}
	if (hosts == 0 || hosts >= census->replicas)
		return false;
	if (hosts >= POOL_REPLICAS_DEFAULT)
		store_settings_set_number(settings, SETTING_REPLICAS, POOL_REPLICAS_DEFAULT);
	else if (store_settings_has(settings, SETTING_REPLICAS)) /* the default is one copy that grows with the pool */
		*settings = store_settings_select(settings, ~SETTING_BIT(SETTING_REPLICAS));
	else if (!awaits_hosts(census))
		store_settings_set_number(settings, SETTING_REPLICAS, 1);
	else
		return false;
	return true;
}
