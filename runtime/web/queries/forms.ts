// The queries of the forms: the agents with their schemas, and the present values of what is edited.

import * as Type from "typebox";
import { listAgents } from "../../client/forms/agents.ts";
import * as constraints from "../../client/forms/constraint.ts";
import * as properties from "../../client/forms/properties.ts";
import * as resources from "../../client/forms/resource.ts";
import { defineQuery } from "./query.ts";

const closed = { additionalProperties: false };
const kind = Type.Enum(["resource-agent", "fence-device"]);
const name = Type.String({ minLength: 1, maxLength: 256 });

export const agents = defineQuery(Type.Object({ kind }, closed), ({ connection }, params) =>
  listAgents(connection, params.kind),
);

export const createForm = defineQuery(Type.Object({ kind, agent: name }, closed), ({ connection }, params) =>
  resources.createForm(connection, params.kind, params.agent),
);

export const editForm = defineQuery(Type.Object({ id: name }, closed), ({ connection }, { id }) =>
  resources.editForm(connection, id),
);

export const propertiesForm = defineQuery(Type.Object({}, closed), ({ connection }) =>
  properties.propertiesForm(connection),
);

export const constraintForm = defineQuery(Type.Object({ id: name }, closed), ({ connection }, { id }) =>
  constraints.constraintForm(connection, id),
);
