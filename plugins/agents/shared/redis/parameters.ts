// Parameters and permissions of the Redis agent.

import { type Context, Duration, Secret, type Static, Type } from "systole/sdk";
import { ROUTE_COMMANDS } from "../replication/link-loss.ts";
import { addressParameter, lossParameter } from "../replication/parameters.ts";
import { REPLICATION_PERMISSIONS } from "../replication/peers.ts";

function AclUser(description: string) {
  return Type.Optional(Type.String({ description, title: "the name of an ACL user", pattern: "^\\S+$" }));
}

export const parameters = Type.Object({
  configuration: Type.String({
    description: "Configuration file. `bind` must cover 127.0.0.1, the node's address and the virtual IP",
    title: "an absolute path, such as /etc/redis/redis.conf",
    pattern: "^/\\S*$",
    default: "/etc/redis/redis.conf",
  }),
  port: Type.Integer({ description: "TCP port", default: 6379, minimum: 1, maximum: 65_535 }),
  addresses: addressParameter(),
  maxLag: Duration("A replica that may lack writes older than this is not promoted", { defaultMs: 20_000 }),
  maxLagBytes: Type.Integer({
    description: "The same in bytes of the replication stream, as of the primary's last monitor",
    default: 16 * 1024 * 1024,
    minimum: 0,
  }),
  takeDataOf: lossParameter(),
  aclUser: AclUser("ACL user that the agent logs in as; without it, `default`"),
  password: Type.Optional(Secret("Password of `aclUser`, or `requirepass` in the configuration file")),
  replicationUser: AclUser(
    "ACL user that replicas log in as; without it, as the configuration file says, or as the agent",
  ),
  replicationPassword: Type.Optional(Secret("Password that replicas log in with")),
  tlsCa: Type.Optional(
    Type.String({
      description: "CA certificate file. With it, `port` and replication use TLS",
      title: "an absolute path, such as /etc/redis/ca.crt",
      pattern: "^/\\S*$",
    }),
  ),
  user: Type.String({
    description: "User to run as",
    title: "the name of a user",
    pattern: "^[A-Za-z_][\\w.-]*$",
    default: "redis",
  }),
  killAfter: Type.Optional(
    Duration(
      "Time after which a stopping server is killed, even while it saves. Without it, a save may take most of the stop's timeout",
    ),
  ),
  program: Type.String({
    description: "The program: its name in PATH or its absolute path",
    title: "a program, such as redis-server or /opt/redis/bin/redis-server",
    pattern: "^[^\\s-]\\S*$",
    default: "redis-server",
  }),
});

export const permissions = {
  run: [
    ...ROUTE_COMMANDS,
    "stat -c %Y *",
    "ln -T * *.kept-*",
    "tail -n 2 *",
    "du -sb *",
    "cat *.manifest",
    "nice *-check-aof *.aof",
    "nice *-check-rdb *.rdb",
    "install -d -o {user} /run/*",
    "stat -f -c * *",
    "mv -T * *.kept-*",
    "kill -TERM *",
    "kill -KILL *",
  ],
  daemon: [
    "{program} {configuration} --port {port} --daemonize no --supervised no --replica-announce-ip * --replicaof 127.0.0.1 1",
    "{program} {configuration} --port 0 --tls-port {port} --tls-replication yes --daemonize no --supervised no --replica-announce-ip * --replicaof 127.0.0.1 1",
  ],
  user: ["{user}"],
  net: ["127.0.0.1:{port}/tcp"],
  read: ["{configuration}", "{tlsCa}", "/proc/*/stat"],
  ...REPLICATION_PERMISSIONS,
} as const;

export type Parameters = Static<typeof parameters>;
export type Ctx = Context<Parameters, typeof permissions>;
