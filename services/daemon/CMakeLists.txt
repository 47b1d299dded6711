# Connects core, platform and services.
es_module(daemon DEPS alerting status driver membership node linux board json http images distribution container_api logs api cdi config bundle version)
