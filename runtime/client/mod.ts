// `systole/client`: the administrative operations of a cluster as a typed library. See docs/topics/client.md.

import { DEFAULT_SOCKET } from "../os/paths.ts";
import { aclOperations } from "./acls.ts";
import { alertOperations } from "./alerts.ts";
import { backup } from "./backup/create.ts";
import { createBinder } from "./binding/check-arguments.ts";
import { thisUser } from "./caller.ts";
import { documentOperations } from "./cib/document.ts";
import { historyOperations } from "./cib/history.ts";
import { undoChange } from "./cib/undo.ts";
import { quorumOperations } from "./cluster/quorum-mode.ts";
import { secretOperations } from "./cluster/secrets.ts";
import { startCluster } from "./cluster/start.ts";
import { stopCluster } from "./cluster/stop.ts";
import { setUnfenced } from "./cluster/unfenced.ts";
import { configFileOperations } from "./config/file.ts";
import { configurationTypes } from "./config/types.ts";
import { type Connection, connectApi } from "./connection.ts";
import { constraintOperations } from "./constraints.ts";
import { readAvailability } from "./diagnostics/availability.ts";
import { checkStatus } from "./diagnostics/check.ts";
import { compareOperations } from "./diagnostics/compare.ts";
import { checkHealth } from "./diagnostics/doctor.ts";
import { queryEvents } from "./diagnostics/events.ts";
import { listIncidents, readIncident } from "./diagnostics/incidents.ts";
import { watchStatus } from "./diagnostics/status.ts";
import { whatIf } from "./diagnostics/what-if.ts";
import { explainResource } from "./explain.ts";
import { deviceOperations } from "./fence-devices.ts";
import { fencingOperations } from "./fencing.ts";
import { fileOperations } from "./files/operations.ts";
import { memberOperations } from "./members.ts";
import { nodeOperations } from "./nodes/nodes.ts";
import { stopNode } from "./nodes/stop.ts";
import { optionOperations } from "./options.ts";
import { findPlugin, listPlugins } from "./plugins/catalogue.ts";
import { installOperations } from "./plugins/install.ts";
import { renameParameters } from "./plugins/rename.ts";
import { readStatus } from "./read-status.ts";
import { remoteOperations } from "./remote/nodes.ts";
import { listActions, runAction } from "./resources/action.ts";
import { controlOperations } from "./resources/control.ts";
import { createDevice, createResource } from "./resources/create.ts";
import { deleteResources } from "./resources/delete.ts";
import { followLogs, readLogs } from "./resources/logs.ts";
import { moveOperations } from "./resources/move.ts";
import { reloadOperations } from "./resources/reload.ts";
import { renameResource } from "./resources/rename.ts";
import { describeResources } from "./resources/show.ts";
import { updateOperations } from "./resources/update.ts";
import { createSession, type Session } from "./session.ts";
import { connectHost } from "./ssh/connect.ts";
import { tagOperations } from "./tags.ts";
import { ticketOperations } from "./tickets.ts";
import { checkUpgrade } from "./upgrade/check.ts";

export type { NodeLoss, WhatIfReport } from "../advice/forecast/types.ts";
export type { GroupAvailability } from "../advice/history/availability/groups.ts";
export type { ServiceAvailability } from "../advice/history/availability/totals.ts";
export type { Incident } from "../advice/history/incidents/types.ts";
export type { QuorumMode } from "../model/records/quorum.ts";
export type { ClusterStatus } from "../model/status/schema.ts";
export { type ErrorCode, hasCode, SystoleError } from "../os/errors.ts";
export type { Pairs, Selector } from "./arguments.ts";
export { restore } from "./backup/restore.ts";
export type { Change } from "./change/change.ts";
export type {
  Applied,
  ApplyOptions,
  Impact,
  PreviewOptions,
  Progress,
  ReleasedPreview as Preview,
  WaitOptions,
} from "./change/types.ts";
export { verifyCib } from "./cib/verify.ts";
export type { ModeChange, ModeOptions, ModeOutlook } from "./cluster/quorum-mode.ts";
export { initCluster, joinCluster } from "./cluster/setup.ts";
export type { ConfigurationChange } from "./config/change.ts";
export type { Connection } from "./connection.ts";
export type { ComparisonReport, IntendedDifferences } from "./diagnostics/compare.ts";
export type { WhatIfOptions } from "./diagnostics/what-if.ts";
export type { Drill, DrillOptions, DrillPlan, DrillResult, DrillRunOptions, DrillStep } from "./drill/types.ts";
export { abortPatch, finishPatch, type PatchOptions, type PatchResult, patchNode } from "./patch/patch.ts";
export { bundlePlugin, readSignatures } from "./plugins/bundle.ts";
export type { ParameterChange } from "./plugins/parameter-changes.ts";
export { type Review, ReviewError } from "./plugins/review.ts";
export { joinAsRemote } from "./remote/join.ts";
export type { CreateOptions } from "./resources/create.ts";
export type { LogNotice } from "./resources/log-sources.ts";
export type { LogEntry, LogLine, LogOptions } from "./resources/logs.ts";
export type { RollingPreview, RollingRestart, RollingResult } from "./resources/rolling-restart.ts";
export type { UpdateOptions } from "./resources/update.ts";
export type { UpgradeFinding, UpgradeReport } from "./upgrade/types.ts";

export interface ConnectOptions {
  /** Connects to the node of that machine through the user's own `ssh`, which must log in without a prompt. */
  readonly host?: string;
  /** The node's control socket. Default: `SYSTOLE_SOCKET`, or else the standard path. */
  readonly socket?: string;
  /** Used instead of a socket. */
  readonly connection?: Connection;
  /** On whose behalf the calls are made. The history records it beside the user of this process. */
  readonly who?: string;
}

export type Cluster = ReturnType<typeof bindOperations>;

/** @throws SystoleError `not-running`, `socket-permission`, `no-answer`, `api-version`, `ssh-failed` or `relay-missing` */
export async function connect({ connection, who = thisUser(), ...target }: ConnectOptions = {}): Promise<Cluster> {
  return bindOperations(createSession(connection ?? (await connectTo(target)), who));
}

function connectTo({ host, socket }: ConnectOptions): Promise<Connection> {
  if (host !== undefined) return connectHost(host, { socket });
  return connectApi(socket ?? (process.env["SYSTOLE_SOCKET"] || DEFAULT_SOCKET));
}

function bindOperations(session: Session) {
  const binder = createBinder(session);
  const {
    bind,
    checked,
    text,
    texts,
    integer,
    flag,
    callback,
    options,
    selector,
    creation,
    deletion,
    force,
    previewing,
    action,
  } = binder;

  return {
    /** The raw control API. */
    connection: session,
    close: session.close,
    status: bind(readStatus),
    start: checked(startCluster, "start(options)", options({ without: texts })),
    setUnfenced: checked(setUnfenced, "setUnfenced(wanted, options)", flag, force),
    stop: checked(stopCluster, "stop(options)", options({ keepNodes: flag, startAgain: flag, force: flag })),
    backup: bind(backup),
    resources: {
      describe: bind(describeResources),
      explain: bind(explainResource),
      logs: bind(readLogs),
      followLogs: bind(followLogs),
      create: checked(createResource, "create(options)", creation),
      ...updateOperations(binder),
      rename: checked(renameResource, "rename(id, newId)", text, text),
      delete: checked(deleteResources, "delete(selector, options)", selector, deletion),
      ...controlOperations(binder),
      ...moveOperations(binder),
      ...compareOperations(binder),
      ...reloadOperations(binder),
      listActions: bind(listActions),
      runAction: checked(runAction, "runAction(id, name, options)", text, text, action),
    },
    fenceDevices: {
      create: checked(createDevice, "create(options)", creation),
      ...deviceOperations(binder),
    },
    constraints: constraintOperations(binder),
    tags: tagOperations(binder),
    acls: aclOperations(binder),
    tickets: ticketOperations(binder),
    nodes: {
      ...nodeOperations(binder),
      stop: checked(
        stopNode,
        "stop(options)",
        options({ ...previewing, onDanger: callback, keepServices: flag, force: flag }),
      ),
    },
    members: memberOperations(binder),
    quorum: quorumOperations(binder),
    remotes: remoteOperations(binder),
    fencing: fencingOperations(binder),
    plugins: {
      list: bind(listPlugins),
      get: bind(findPlugin),
      ...installOperations(binder),
      renameParameters: checked(
        renameParameters,
        "renameParameters(name, options)",
        text,
        options({ kind: text, revert: flag }),
      ),
    },
    diagnostics: {
      checkHealth: bind(checkHealth),
      checkStatus: bind(checkStatus),
      checkUpgrade: checked(checkUpgrade, "checkUpgrade(options)", options({ config: text })),
      watchStatus: bind(watchStatus),
      events: bind(queryEvents),
      whatIf: bind(whatIf),
      incidents: bind(listIncidents),
      incident: bind(readIncident),
      availability: bind(readAvailability),
    },
    options: optionOperations(binder),
    alerts: alertOperations(binder),
    secrets: secretOperations(binder),
    files: fileOperations(binder),
    cib: {
      ...documentOperations(binder),
      ...historyOperations(binder),
      undo: checked(undoChange, "undo(number)", integer()),
    },
    config: {
      ...configFileOperations(binder),
      types: bind(configurationTypes),
    },
  };
}
