// Reads the generation of this machine: a number that rises each time the machine of a node is replaced, so that peers
// can refuse the old machine (docs/internals/roster.md).
//
// The number has a file of its own, beside the configuration file. It cannot be in the configuration, which is copied
// between nodes, nor in the state directory, which a node may lose.

import { MAX_GENERATION } from "../../model/records/roster.ts";
import { readFileBounded } from "../../os/bounded-read.ts";
import { errorText, SystoleError, systemCode } from "../../os/errors.ts";

const MAX_BYTES = 64;

export function generationFile(configFile: string): string {
  return `${configFile}.generation`;
}

/** Undefined on a node's first machine. @throws SystoleError `config-unreadable` */
export function readGeneration(configFile: string): number | undefined {
  const file = generationFile(configFile);
  let cause = "it holds no generation";
  try {
    const generation = Number(Buffer.from(readFileBounded(file, MAX_BYTES)).toString());
    if (Number.isInteger(generation) && generation >= 1 && generation <= MAX_GENERATION) return generation;
  } catch (error) {
    if (systemCode(error) === "ENOENT") return undefined;
    cause = errorText(error);
  }
  const text = `${file} cannot be read, so the node does not start (${cause}). Restore it, or set this machine up again with "systole member replace".`;
  throw new SystoleError("config-unreadable", text);
}
