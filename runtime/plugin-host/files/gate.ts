// Loads the code for files only on a node that has some, because every module costs an idle node memory.

import { existsSync } from "node:fs";
import { join } from "node:path";
import { isNodeParameter, withdrawnIn } from "../../model/files/parameters.ts";
import type { AgentCall } from "../../services/calls.ts";
import type { StartRecords } from "../../services/start-records/records.ts";
import type { DaemonOutput } from "../capabilities/daemons.ts";
import type { PageRequest } from "../capabilities/output-reader.ts";
import type { InstallerDeps } from "./installer.ts";
import type { ResourceFiles } from "./resource-files.ts";

export class FilesGate {
  readonly #deps: InstallerDeps;
  readonly #records: () => Pick<StartRecords, "of" | "resources">;
  #files: Promise<ResourceFiles> | undefined;
  /** Settles when the files that a crash has left half replaced are back. No service starts before. */
  readonly recovered: Promise<unknown>;

  constructor(deps: Omit<InstallerDeps, "ledgerFile">, records: () => Pick<StartRecords, "of" | "resources">) {
    this.#deps = { ...deps, ledgerFile: join(deps.stateDirectory, "files", "written.json") };
    this.#records = records;
    const hasWritten = existsSync(this.#deps.ledgerFile);
    // A failure is reported by the next call for a resource with files, which tries again.
    this.recovered = Promise.allSettled([hasWritten && this.#load().then((files) => files.recover())]);
  }

  /** Undefined for a call without files and credentials. */
  for({ parameters, meta }: Pick<AgentCall, "parameters" | "meta">): Promise<ResourceFiles> | undefined {
    return Object.keys(parameters).some(isNodeParameter) || withdrawnIn(meta).length > 0 ? this.#load() : undefined;
  }

  /** The output of services without the words of their private files. */
  redacted(output: DaemonOutput): DaemonOutput {
    const extend = async (instance: string, request: PageRequest): Promise<PageRequest> => {
      const parameters = request.parameters();
      const files = await (this.for({ parameters, meta: {} }) ?? this.#files);
      const redact = await files?.redactor(instance, parameters);
      return redact === undefined ? request : { ...request, redact: (text) => redact(request.redact(text)) };
    };
    return {
      read: async (id, request) => await output.read(id, await extend(id, request)),
      readAgentLines: async (id, request) => await output.readAgentLines(id, await extend(id, request)),
      readJournal: async (id, unit, request) => await output.readJournal(id, unit, await extend(id, request)),
      numberedInstances: (resource) => output.numberedInstances(resource),
    };
  }

  #load(): Promise<ResourceFiles> {
    this.#files ??= import("./resource-files.ts").then(
      ({ ResourceFiles }) => new ResourceFiles(this.#deps, this.#records()),
    );
    return this.#files;
  }
}
