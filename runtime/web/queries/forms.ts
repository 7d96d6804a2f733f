// The queries of the forms: the agents with their schemas, and the present values of what is edited.

import * as Type from "typebox";
import { listAgents } from "../../client/forms/agents.ts";
import * as constraints from "../../client/forms/constraint.ts";
import * as properties from "../../client/forms/properties.ts";
import * as resources from "../../client/forms/resource.ts";
import { closed } from "../../model/values/schema.ts";
import { defineQuery } from "./query.ts";

const kind = Type.Enum(["resource-agent", "fence-device"]);
const name = Type.String({ minLength: 1, maxLength: 256 });

export const agents = defineQuery(closed({ kind }), ({ connection }, params) => listAgents(connection, params.kind));

export const createForm = defineQuery(closed({ kind, agent: name }), ({ connection }, params) =>
  resources.createForm(connection, params.kind, params.agent),
);

export const editForm = defineQuery(closed({ id: name }), ({ connection }, { id }) =>
  resources.editForm(connection, id),
);

export const propertiesForm = defineQuery(closed({}), ({ connection }) => properties.propertiesForm(connection));

export const constraintForm = defineQuery(closed({ id: name }), ({ connection }, { id }) =>
  constraints.constraintForm(connection, id),
);
