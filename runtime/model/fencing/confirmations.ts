// An operator can confirm by hand that a node is off. The fencing record of such a confirmation names the operator in
// place of a fence device.

const PREFIX = "the word of ";

export function confirmationDevice(who: string): string {
  return `${PREFIX}${who}`;
}

/** The operator who confirmed that the node is off. Undefined if the record is that of a real fence. */
export function confirmerOf(record: {
  readonly device?: string | undefined;
  readonly cause?: { readonly code: string } | undefined;
}): string | undefined {
  return record.cause?.code === "confirmed" ? (record.device?.slice(PREFIX.length) ?? "an operator") : undefined;
}
