// Parameters and permissions of the container agent.

import { type Context, Duration, Secret, type Static, Type, Words } from "systole/sdk";
import { ReadyUrl } from "../shared/http.ts";

/** Holds pid files, and briefly environment files. Like the containers' processes, it does not survive a reboot. */
export const RUNTIME_DIRECTORY = "/run/systole-containers";

/**
 * The options of `podman run` that the parameter `options` must not contain. With them, Podman would restart the
 * container, delete volumes or another container, or hide the container from the agent.
 */
const RESERVED_OPTIONS = ["restart", "rm", "rmi", "replace", "name", "pull", "detach", "pidfile", "pid"];

export const parameters = Type.Object({
  image: Type.String({ description: "The image. Every node must have it: the agent pulls nothing", pattern: "^\\w" }),
  command: Words("Command and arguments; by default those of the image", { default: [] }),
  environment: Words("Environment variables, as NAME=value", {
    default: [],
    each: { pattern: "^[A-Za-z_][\\w.]*=[^\\n]*$", title: "NAME=value" },
  }),
  secretEnvironment: Type.Optional(Secret("Secret environment variables, one NAME=value on each line")),
  ports: Words("Ports to publish, as for `--publish`: `8080:80`", { default: [] }),
  volumes: Words("Directories and volumes to mount, as for `--volume`: `/srv/shop:/data`", { default: [] }),
  network: Type.Optional(Type.String({ description: "As for `--network`: a network's name, `host` or `none`" })),
  options: Words("Further options of `podman run`, each as one word: `--memory=1g --read-only`", {
    default: [],
    each: {
      pattern: `^--(?!(${RESERVED_OPTIONS.join("|")})(=|$))[a-z]`,
      title: `--option or --option=value, but none of --${RESERVED_OPTIONS.join(", --")}`,
    },
  }),
  name: Type.Optional(
    Type.String({
      description: "Name of the container; by default the resource's id",
      pattern: "^[A-Za-z0-9][\\w.-]*$",
    }),
  ),
  readyUrl: ReadyUrl("service"),
  healthCommand: Words("Health check that runs in the container, and must exit with 0", { default: [] }),
  killAfter: Type.Optional(Duration("Grace period before SIGKILL. Without it, 80% of the stop's timeout")),
});

export const permissions = {
  run: ["podman"],
  read: [`${RUNTIME_DIRECTORY}/{resource}.pid`, "/etc/**", "status /**"],
  processes: ["pid *"],
  write: [RUNTIME_DIRECTORY, `${RUNTIME_DIRECTORY}/{resource}.pid`, `${RUNTIME_DIRECTORY}/{resource}.env`],
  net: ["{readyUrl}"],
} as const;

export type Ctx = Context<Static<typeof parameters>, typeof permissions>;
