// The tables of the ownership test: how a worker is launched, and what else runs.

/** `pam`: as `groups`, and logind moves `su -` into a login session. */
export type Mode = "groups" | "pam" | "fallback";

export interface Launch {
  readonly name: string;
  /** A script that stays in the foreground. `$*` is the worker's command. Without it, the worker is the daemon. */
  readonly script?: string;
  /** Of the worker. */
  readonly processes?: number;
  /** The modes that can lose the worker: see docs/reference/node-process.md. */
  readonly missedIn?: readonly Mode[];
}

const SU = "su - daemon -s /bin/sh -c";
const STAY = "exec sleep 3600";

export const LAUNCHES: readonly Launch[] = [
  { name: "exec" },
  { name: "wrapper", script: '"$@"; exit' },
  { name: "su", script: `exec ${SU} "cd / && $*; exit"` },
  { name: "runuser", script: 'runuser -l daemon -s /bin/sh -c "$*; exit"; exit' },
  { name: "setsid", script: `setsid -f "$@"; ${STAY}` },
  { name: "double-fork", script: `(setsid "$@" >/dev/null 2>&1 &); ${STAY}` },
  { name: "env", script: 'env -i "$@"; exit' },
  { name: "npm", script: 'cd "$(dirname "$0")"; WORKER="$*" exec npm start --no-update-notifier --logs-max=0' },
  { name: "prefork", script: 'PREFORK=2 exec "$@"', processes: 3 },
  { name: "su-background", script: `${SU} "$* &"; ${STAY}` },
  {
    name: "su-detached",
    script: `${SU} "$* >/dev/null 2>&1 &"; ${STAY}`,
  },
  {
    name: "su-closed",
    script: `su - daemon -s /bin/bash -c "$* &>/dev/null 63<&- &"; ${STAY}`,
    missedIn: ["fallback", "pam"],
  },
];

export interface Neighbour {
  readonly name: string;
  /** The command that starts it on the standby. */
  readonly command?: (worker: string, port: number, directory: string) => string;
  /** It must never get a signal. */
  readonly isBystander?: boolean;
}

/** It has another file at the path of the worker. */
const CONTAINER = `unshare --mount --net sh -c 'ip link set lo up; mount --bind "$0/image" "$0/worker"; exec "$@"'`;

export const NEIGHBOURS: readonly Neighbour[] = [
  { name: "alone" },
  { name: "copy", command: (worker) => worker },
  { name: "container", command: (worker, _, directory) => `${CONTAINER} ${directory} ${worker}`, isBystander: true },
  { name: "stranger", command: (_, port, directory) => `${directory}/stranger other ${port}`, isBystander: true },
];

/** Arguments: a name and a port. It listens once the file `gate` exists. Each stop signal ends it. */
export const WORKER = `#!/usr/bin/perl
use Socket;
my $gate = $0 =~ s/[^\\/]*$/gate/r;
sleep 1 until -e $gate or $ENV{UNGATED};
socket(my $server, PF_INET, SOCK_STREAM, 0);
bind($server, sockaddr_in($ARGV[1], INADDR_LOOPBACK)) and listen($server, 8) or die "port: $!";
for (1 .. $ENV{PREFORK}) { fork or last }
sleep 3600;
`;

export const DAEMON_AGENT = `import { defineDaemon, Type } from "systole/sdk";
export default defineDaemon({
  name: "worker",
  summary: "A worker that must never run twice",
  parameters: Type.Object({ program: Type.String(), name: Type.String(), port: Type.Integer() }),
  command: "{program} {name} {port}",
  address: "127.0.0.1:{port}/tcp",
});
`;

/**
 * Its start launches a worker, and is unfinished until the gate opens. With `first=ends`, its first process ends with
 * the node, and with `first=finishes` at once. Its stop leaves the worker running.
 */
export const SCRIPT_AGENT = `#!/bin/sh
state=/run/$OCF_RESOURCE_INSTANCE.state
case $1 in
start)
  gate=$(dirname "$OCF_RESKEY_program")/gate
  [ -e "$gate" ] || "$OCF_RESKEY_program" "$OCF_RESOURCE_INSTANCE" 0 >/dev/null 2>&1 &
  until [ -e "$gate" ] || [ "$OCF_RESKEY_first" = finishes ]; do
    [ "$OCF_RESKEY_first" = lives ] || kill -0 $PPID || exit 1
    sleep 1
  done
  touch "$state" ;;
stop) rm -f "$state" ;;
monitor) [ -e "$state" ] || exit 7 ;;
esac
`;
