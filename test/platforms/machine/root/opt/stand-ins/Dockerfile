# Stand-ins for the official images, with their users, paths and stop signals. They are made of Debian's
# and npm's packages, and install further packages without a network.

FROM debian:bare AS base
ENV PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
COPY debs /var/local/debs
RUN echo 'deb [trusted=yes] copy:/var/local/debs ./' > /etc/apt/sources.list \
  && printf '#!/bin/sh\nexit 101\n' > /usr/sbin/policy-rc.d \
  && chmod +x /usr/sbin/policy-rc.d

FROM base AS node
RUN useradd --uid 1000 --create-home node
COPY x64/bin /usr/local/bin
COPY x64/lib /usr/local/lib
COPY npm/cache /var/cache/npm
COPY npm/npmrc /root/.npmrc
CMD ["node"]

FROM base AS haproxy
RUN apt-get update \
  && apt-get install --yes --no-install-recommends haproxy \
  && groupmod --gid 99 haproxy \
  && usermod --uid 99 haproxy
COPY haproxy-entrypoint /usr/local/bin/docker-entrypoint.sh
USER haproxy
STOPSIGNAL SIGUSR1
ENTRYPOINT ["docker-entrypoint.sh"]
CMD ["haproxy", "-f", "/usr/local/etc/haproxy/haproxy.cfg"]

# Holds the namespaces of a pod.
FROM debian:bare AS pause
ENTRYPOINT ["/bin/sleep", "infinity"]
