// `systole/client`: the administrative operations of a cluster as a typed library. See docs/client.md.

import { DEFAULT_SOCKET } from "../os/paths.ts";
import * as acls from "./acls.ts";
import * as alerts from "./alerts.ts";
import { backup } from "./backup.ts";
import { thisUser } from "./caller.ts";
import { checkArguments } from "./check-arguments.ts";
import * as document from "./cib/document.ts";
import * as history from "./cib/history.ts";
import { undoChange } from "./cib/undo.ts";
import { deleteSecret, listSecrets, setSecret } from "./cluster/secrets.ts";
import { startCluster } from "./cluster/start.ts";
import { stopCluster } from "./cluster/stop.ts";
import { setUnfenced } from "./cluster/unfenced.ts";
import * as configFile from "./config/file.ts";
import { configurationTypes } from "./config/types.ts";
import { type Connection, connectApi } from "./connection.ts";
import * as constraints from "./constraints.ts";
import { readAvailability } from "./diagnostics/availability.ts";
import { checkStatus } from "./diagnostics/check.ts";
import { checkHealth } from "./diagnostics/doctor.ts";
import { queryEvents } from "./diagnostics/events.ts";
import { listIncidents, readIncident } from "./diagnostics/incidents.ts";
import { watchStatus } from "./diagnostics/status.ts";
import { explainResource } from "./explain.ts";
import * as devices from "./fence-devices.ts";
import * as fencing from "./fencing.ts";
import * as members from "./members.ts";
import * as nodes from "./nodes/nodes.ts";
import { stopNode } from "./nodes/stop.ts";
import * as options from "./options.ts";
import { findPlugin, listPlugins } from "./plugins/catalogue.ts";
import * as plugins from "./plugins/install.ts";
import { renameParameters } from "./plugins/rename.ts";
import { readStatus } from "./read-status.ts";
import * as remotes from "./remote/nodes.ts";
import { listActions, runAction } from "./resources/action.ts";
import * as control from "./resources/control.ts";
import { createDevice, createResource } from "./resources/create.ts";
import { deleteResources } from "./resources/delete.ts";
import { followLogs, readLogs } from "./resources/logs.ts";
import { clearResource, moveResource } from "./resources/move.ts";
import { describeResources } from "./resources/show.ts";
import * as update from "./resources/update.ts";
import { createSession, type Session } from "./session.ts";
import { SIGNATURES } from "./signatures.ts";
import * as tags from "./tags.ts";
import * as tickets from "./tickets.ts";
import { whatIf } from "./what-if/what-if.ts";

export type { ServiceAvailability } from "../model/availability/totals.ts";
export type { Incident } from "../model/incidents/types.ts";
export type { ClusterStatus } from "../model/status/schema.ts";
export { type ErrorCode, hasCode, SystoleError } from "../os/errors.ts";
export type { Pairs, Selector } from "./arguments.ts";
export { restore } from "./backup.ts";
export type { Change } from "./change/change.ts";
export type { Applied, ApplyOptions, Impact, Preview, PreviewOptions, Progress, WaitOptions } from "./change/types.ts";
export { verifyCib } from "./cib/verify.ts";
export { initCluster, joinCluster } from "./cluster/setup.ts";
export type { ConfigurationChange } from "./config/change.ts";
export type { Connection } from "./connection.ts";
export { bundlePlugin, readSignatures } from "./plugins/bundle.ts";
export type { ParameterChange } from "./plugins/parameter-changes.ts";
export { type Review, ReviewError } from "./plugins/review.ts";
export { joinAsRemote } from "./remote/join.ts";
export type { CreateOptions } from "./resources/create.ts";
export type { LogNotice } from "./resources/log-sources.ts";
export type { LogEntry, LogLine, LogOptions } from "./resources/logs.ts";
export type { RollingPreview, RollingRestart, RollingResult } from "./resources/rolling-restart.ts";
export type { UpdateOptions } from "./resources/update.ts";
export type { NodeLoss, WhatIfReport } from "./what-if/types.ts";
export type { WhatIfOptions } from "./what-if/what-if.ts";

export interface ConnectOptions {
  /** The node's control socket. Default: `SYSTOLE_SOCKET`, or else the standard path. */
  readonly socket?: string;
  /** Used instead of a socket. */
  readonly connection?: Connection;
  /** On whose behalf the calls are made. The history records it beside the user of this process. */
  readonly who?: string;
}

export type Cluster = ReturnType<typeof bindOperations>;

/** @throws SystoleError `not-running`, `socket-permission`, `no-answer` or `api-version` */
export async function connect({ socket, connection, who = thisUser() }: ConnectOptions = {}): Promise<Cluster> {
  const path = socket ?? (process.env["SYSTOLE_SOCKET"] || DEFAULT_SOCKET);
  const cluster = bindOperations(createSession(connection ?? (await connectApi(path)), who));
  checkArguments(cluster, SIGNATURES.cluster);
  checkArguments(cluster.resources, SIGNATURES.resources);
  checkArguments(cluster.fenceDevices, SIGNATURES.fenceDevices);
  checkArguments(cluster.constraints, SIGNATURES.constraints);
  checkArguments(cluster.tags, SIGNATURES.tags);
  checkArguments(cluster.acls, SIGNATURES.acls);
  checkArguments(cluster.tickets, SIGNATURES.tickets);
  checkArguments(cluster.nodes, SIGNATURES.nodes);
  checkArguments(cluster.fencing, SIGNATURES.fencing);
  checkArguments(cluster.plugins, SIGNATURES.plugins);
  checkArguments(cluster.options, SIGNATURES.options);
  checkArguments(cluster.alerts, SIGNATURES.alerts);
  checkArguments(cluster.remotes, SIGNATURES.remotes);
  checkArguments(cluster.secrets, SIGNATURES.secrets);
  checkArguments(cluster.cib, SIGNATURES.cib);
  checkArguments(cluster.config, SIGNATURES.config);
  return cluster;
}

function bindOperations(session: Session) {
  return {
    /** The raw control API. */
    connection: session,
    close: session.close,
    status: readStatus.bind(null, session),
    start: startCluster.bind(null, session),
    setUnfenced: setUnfenced.bind(null, session),
    stop: stopCluster.bind(null, session),
    backup: backup.bind(null, session),
    ...resourceOperations(session),
    ...nodeOperations(session),
    ...configurationOperations(session),
  };
}

function resourceOperations(session: Session) {
  return {
    resources: {
      describe: describeResources.bind(null, session),
      explain: explainResource.bind(null, session),
      logs: readLogs.bind(null, session),
      followLogs: followLogs.bind(null, session),
      create: createResource.bind(null, session),
      update: update.updateResource.bind(null, session),
      delete: deleteResources.bind(null, session),
      start: control.startResources.bind(null, session),
      stop: control.stopResources.bind(null, session),
      restart: control.restartResources.bind(null, session),
      rollingRestart: control.rollingRestart.bind(null, session),
      setManaged: control.setManaged.bind(null, session),
      cleanup: control.cleanupResources.bind(null, session),
      release: control.releaseResource.bind(null, session),
      move: moveResource.bind(null, session),
      clear: clearResource.bind(null, session),
      group: update.groupResources.bind(null, session),
      ungroup: update.ungroupResource.bind(null, session),
      clone: update.cloneResource.bind(null, session),
      unclone: update.uncloneResource.bind(null, session),
      listActions: listActions.bind(null, session),
      runAction: runAction.bind(null, session),
    },
    fenceDevices: {
      create: createDevice.bind(null, session),
      update: devices.updateDevice.bind(null, session),
      delete: devices.deleteDevice.bind(null, session),
      listLevels: devices.listLevels.bind(null, session),
      addLevel: devices.addLevel.bind(null, session),
      removeLevel: devices.removeLevel.bind(null, session),
    },
    constraints: {
      list: constraints.listConstraints.bind(null, session),
      create: constraints.createConstraint.bind(null, session),
      delete: constraints.deleteConstraint.bind(null, session),
    },
    tags: {
      list: tags.listTags.bind(null, session),
      add: tags.tagResources.bind(null, session),
      remove: tags.untagResources.bind(null, session),
    },
    acls: {
      list: acls.listAcls.bind(null, session),
      grant: acls.grantTag.bind(null, session),
      revoke: acls.revokeRoles.bind(null, session),
    },
    tickets: {
      list: tickets.listTickets.bind(null, session),
      change: tickets.changeTicket.bind(null, session),
    },
  };
}

function nodeOperations(session: Session) {
  return {
    nodes: {
      get: nodes.getNode.bind(null, session),
      standby: nodes.standby.bind(null, session),
      online: nodes.online.bind(null, session),
      setMaintenance: nodes.setMaintenance.bind(null, session),
      setAttribute: nodes.setAttribute.bind(null, session),
      setTransientAttribute: nodes.setTransientAttribute.bind(null, session),
      getUtilization: nodes.getUtilization.bind(null, session),
      setUtilization: nodes.setUtilization.bind(null, session),
      stop: stopNode.bind(null, session),
    },
    members: {
      list: members.listMembers.bind(null, session),
      add: members.addMember.bind(null, session),
      remove: members.removeMember.bind(null, session),
      invite: members.invite.bind(null, session),
      rotateKey: members.rotateKey.bind(null, session),
    },
    remotes: {
      list: remotes.listRemoteNodes.bind(null, session),
      add: remotes.addRemoteNode.bind(null, session),
      invite: remotes.inviteRemoteNode.bind(null, session),
      revoke: remotes.revokeRemoteKey.bind(null, session),
      remove: remotes.removeRemoteNode.bind(null, session),
    },
    fencing: {
      status: fencing.fencingStatus.bind(null, session),
      fence: fencing.fence.bind(null, session),
      confirm: fencing.confirmFenced.bind(null, session),
    },
    plugins: {
      list: listPlugins.bind(null, session),
      get: findPlugin.bind(null, session),
      add: plugins.addPlugin.bind(null, session),
      update: plugins.updatePlugin.bind(null, session),
      approve: plugins.approvePlugin.bind(null, session),
      rollback: plugins.rollbackPlugin.bind(null, session),
      renameParameters: renameParameters.bind(null, session),
      remove: plugins.removePlugin.bind(null, session),
      verify: plugins.verifyPlugins.bind(null, session),
    },
    diagnostics: {
      checkHealth: checkHealth.bind(null, session),
      checkStatus: checkStatus.bind(null, session),
      watchStatus: watchStatus.bind(null, session),
      events: queryEvents.bind(null, session),
      whatIf: whatIf.bind(null, session),
      incidents: listIncidents.bind(null, session),
      incident: readIncident.bind(null, session),
      availability: readAvailability.bind(null, session),
    },
  };
}

function configurationOperations(session: Session) {
  return {
    options: {
      describe: options.describeOptions.bind(null, session),
      getProperties: options.getProperties.bind(null, session),
      setProperty: options.setProperty.bind(null, session),
      getDefaults: options.getDefaults.bind(null, session),
      setDefault: options.setDefault.bind(null, session),
    },
    alerts: {
      list: alerts.listAlerts.bind(null, session),
      create: alerts.createAlert.bind(null, session),
      delete: alerts.deleteAlert.bind(null, session),
      test: alerts.testAlert.bind(null, session),
    },
    secrets: {
      list: listSecrets.bind(null, session),
      set: setSecret.bind(null, session),
      delete: deleteSecret.bind(null, session),
    },
    cib: {
      query: document.querySection.bind(null, session),
      replace: document.replaceConfiguration.bind(null, session),
      acceptLoss: document.acceptLoss.bind(null, session),
      history: history.readHistory.bind(null, session),
      readChange: history.readChange.bind(null, session),
      undo: undoChange.bind(null, session),
    },
    config: {
      export: configFile.exportConfiguration.bind(null, session),
      load: configFile.loadConfiguration.bind(null, session),
      types: configurationTypes.bind(null, session),
    },
  };
}
