// Adds the matching flag to errors of the client library, which name the option that resolves them in `data.option`.

import { SystoleError } from "../os/errors.ts";

/** Each replaces the final period of the message. */
const ENDINGS: Readonly<Record<string, string>> = {
  force: "; --force applies the file anyway.",
  ignoreFailedReload: ", or restart with --ignore-failed-reload.",
  node: " with --node.",
  stopFirst:
    ". With --no-wait it is deleted at once, and stopped when neither its node nor the cluster is in maintenance.",
};

export function withFlagHint(error: unknown): unknown {
  if (!(error instanceof SystoleError)) return error;
  const { code, message, category, details, data } = error;
  if (data["option"] === "parameters")
    return new SystoleError(code, message, { category, details: details.map((line) => `--param ${line}`) });
  const ending = ENDINGS[String(data["option"])];
  return ending === undefined ? error : new SystoleError(code, message.replace(/\.$/, ending), { category, details });
}
