// Loads and validates the configuration file of a remote node's daemon.

import { isIP } from "node:net";
import { remoteConfigSchema } from "../../protocol/config-schema.ts";
import { DEFAULT_REMOTE_PORT } from "../../services/remote/contract.ts";
import {
  invalid,
  type MachineSettings,
  machineSettings,
  parseConfigJson,
  readConfigText,
  validateConfig,
} from "./config.ts";

/** Validated, with defaults filled in and absolute paths. */
export interface RemoteConfig extends MachineSettings {
  /** This node's name in the cluster. */
  readonly node: string;
  /** Without an address, the daemon listens on all. */
  readonly listen: { readonly address?: string; readonly port: number };
}

/** @throws SystoleError `config-unreadable`, and what `parseRemoteConfig` throws. */
export function loadRemoteConfig(file: string): RemoteConfig {
  return parseRemoteConfig(readConfigText(file), file);
}

/** @throws SystoleError `config-not-json`, `config-unknown-key`, `config-invalid`, `socket-path`. */
export function parseRemoteConfig(text: string, file: string): RemoteConfig {
  const config = validateConfig(remoteConfigSchema, parseConfigJson(text, file), file);
  const listen = { port: DEFAULT_REMOTE_PORT, ...config.listen };
  if (listen.address !== undefined && isIP(listen.address) === 0)
    throw invalid(file, `"listen.address"`, `is "${listen.address}", which is not an IP address`);

  return { ...machineSettings(config, file), node: config.node, listen };
}
