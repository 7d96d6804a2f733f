// The dependencies of the packages.

/** Libraries of Node.js and Deno, and groupadd and useradd for the installation. */
const RUNTIME = ["libc6 (>= 2.28)", "libstdc++6", "libgcc-s1", "passwd"];

/**
 * Programs that the bundled agents run, beyond Debian's essential packages. A failover must not find one of them
 * missing.
 */
const AGENT_TOOLS = ["iproute2", "iputils-ping", "mount", "procps"];

export const DEPENDS: readonly string[] = [...RUNTIME, ...AGENT_TOOLS];

/** The same for an RPM. Where two names are given, Red Hat has the first, and SUSE the second. */
export const RPM_REQUIRES: readonly string[] = [
  "glibc >= 2.28",
  "libstdc++.so.6()(64bit)",
  "libgcc_s.so.1()(64bit)",
  "(shadow-utils or shadow)",
  "(iproute or iproute2)",
  "iputils",
  "util-linux",
  "(procps-ng or procps)",
  "coreutils",
  "grep",
];

/** bubblewrap is the outer layer of the plugin sandbox. Plugins also run where it is missing or does not work. */
export const RECOMMENDS: readonly string[] = ["bubblewrap"];

/** Programs that only some plugins manage or call. */
export const SUGGESTS: readonly string[] = [
  "fence-agents",
  "haproxy",
  "libvirt-clients",
  "libvirt-daemon-system",
  "mariadb-client",
  "mariadb-server",
  "nftables",
  "nginx",
  "podman",
  "postgresql",
  "qemu-utils",
  "redis-server",
  "resource-agents",
  "systemd",
  "valkey-server",
];
