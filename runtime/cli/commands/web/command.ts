// Defines `systole web`, the server of the web console, and the commands for its tokens.

import { type Command, Option } from "commander";
import { DEFAULT_TOKEN_DIRECTORY } from "../../../os/paths.ts";
import type { CliIo } from "../../io.ts";
import { commandGroup, nodeVerb } from "../../options.ts";
import type { ServeFlags } from "./serve.ts";
import type { CreateFlags, TokenFlags } from "./tokens.ts";

export function webCommand(io: CliIo): Command {
  return nodeVerb("web", "serve the web console, and print a login link", [
    "systole web",
    "systole web --listen 0.0.0.0:7900 --cert console.crt --key console.key",
    "systole web --public-url https://ha.example.com/console/ --trusted-proxy 127.0.0.1",
  ])
    .option("--listen <address:port>", "where to listen; any address but loopback needs --cert", "127.0.0.1:7900")
    .option("--cert <file>", "certificate in PEM, for HTTPS")
    .option("--key <file>", "its key in PEM")
    .option("--public-url <url>", "the HTTPS address at which a reverse proxy serves the console")
    .option(
      "--trusted-proxy <addresses>",
      "IP addresses of proxies whose X-Forwarded-For is trusted, separated by commas",
    )
    .option("--no-link", "print no login link; only stored tokens are valid")
    .addOption(directoryOption())
    .addCommand(tokenCommand(io))
    .action(async (flags: ServeFlags) => io.exit(await (await import("./serve.ts")).serve(io, flags)));
}

function directoryOption(): Option {
  return new Option("--dir <path>", "directory of the tokens that are valid on this machine only").default(
    DEFAULT_TOKEN_DIRECTORY,
  );
}

/**
 * `web` has --dir, --socket and --json, too, and takes them from anywhere on the line. So these commands read its
 * options with their own.
 */
function tokenCommand(io: CliIo): Command {
  const handlers = () => import("./tokens.ts");
  return commandGroup("token", "manage the login tokens of the web console", [
    nodeVerb("create", "create a token for all nodes, or with --dir for this machine, and print it once", [
      "systole web token create bob",
      "systole web token create alice --role administrator --expires 8h",
    ])
      .argument("<holder>", "the person's name, as the history will show it")
      .addOption(new Option("--role <role>", "its role").choices(["reader", "administrator"]).default("reader"))
      .option("--expires <duration>", "its lifetime, such as 8h or 90d; at most 365d", "30d")
      .addOption(directoryOption())
      .action(async (holder: string, _: object, command: Command) =>
        (await handlers()).createToken(io, command.optsWithGlobals<CreateFlags>(), holder),
      ),
    nodeVerb("list", "show the tokens, without their secrets", ["systole web token list"])
      .addOption(directoryOption())
      .action(async (_: object, command: Command) =>
        (await handlers()).listTokens(io, command.optsWithGlobals<TokenFlags>()),
      ),
    nodeVerb("revoke", "revoke tokens, and end their sessions", ["systole web token revoke bob"])
      .argument("<id-or-holder>", "the id of one token, or the holder of several")
      .addOption(directoryOption())
      .action(async (which: string, _: object, command: Command) =>
        (await handlers()).revokeTokens(io, command.optsWithGlobals<TokenFlags>(), which),
      ),
  ]);
}
