// Defines `systole web`, the server of the web console, and the commands for its tokens.

import { Option } from "commander";
import { DEFAULT_TOKEN_DIRECTORY } from "../../../os/paths.ts";
import { commandGroup, localVerb, withIfMissing } from "../../options.ts";
import type { ServeFlags } from "./serve.ts";

const tokens = () => import("./tokens.ts");

function directoryOption(): Option {
  return new Option("--dir <path>", "directory of the tokens that are valid on this machine only").default(
    DEFAULT_TOKEN_DIRECTORY,
  );
}

export const webCommand = localVerb("web", "serve the web console, and print a login link", [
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
  .subcommands([
    commandGroup("token", "manage the login tokens of the web console", [
      localVerb("create", "create a token for all nodes, or with --dir for this machine, and print it once", [
        "systole web token create bob",
        "systole web token create alice --role administrator --expires 8h",
      ])
        .harmless()
        .argument("<holder>", "the person's name, as the history will show it")
        .addOption(new Option("--role <role>", "its role").choices(["reader", "administrator"]).default("reader"))
        .option("--expires <duration>", "its lifetime, such as 8h or 90d; at most 365d", "30d")
        .addOption(directoryOption())
        .configure(withIfMissing)
        .runs(tokens, "createToken"),
      localVerb("list", "show the tokens, without their secrets", ["systole web token list"])
        .harmless()
        .addOption(directoryOption())
        .runs(tokens, "listTokens"),
      localVerb("revoke", "revoke tokens, and end their sessions", ["systole web token revoke bob"])
        .argument("<id-or-holder>", "the id of one token, or the holder of several")
        .addOption(directoryOption())
        .runs(tokens, "revokeTokens"),
    ]),
  ])
  .action(async (io, flags: ServeFlags) => io.exit(await (await import("./serve.ts")).serve(io, flags)));
