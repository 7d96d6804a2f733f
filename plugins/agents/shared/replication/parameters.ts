// Parameters shared by all replicated services.

import { Type, Words } from "systole/sdk";

export function addressParameter() {
  return Words(
    "Where replicas reach each node, as `NODE=ADDRESS` (`n1=10.0.0.1 n2=10.0.0.2`); without it, by the name of the node",
    { default: [] },
  );
}

export function lossParameter() {
  return Type.Optional(
    Type.String({
      description:
        "Only after a disaster, when no node with all data is left: the name of the node whose data is to be used despite the loss. Remove it afterwards",
      minLength: 1,
    }),
  );
}

export function addressOf(addresses: readonly string[], node: string): string {
  return addresses.find((one) => one.startsWith(`${node}=`))?.slice(node.length + 1) ?? node;
}
