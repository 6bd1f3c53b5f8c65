#!/bin/sh
# The entry point of the image that replaces those of Redis and Valkey. Compose files also call it by
# this name. redis-server itself stops being root, so that also happens when a script starts it.

# Keep new files private, unless the container has a mask of its own.
[ "$(umask)" = 0022 ] && umask 0077

# Flags or a configuration file alone are the arguments of the server.
case $1 in
  -* | *.conf) set -- redis-server "$@" ;;
esac

case ${1##*/} in
  redis-server | valkey-server)
    # Valkey's image appends the words of this variable. They are not file name patterns.
    set -f
    exec "$@" $VALKEY_EXTRA_FLAGS
    ;;
esac

exec "$@"
