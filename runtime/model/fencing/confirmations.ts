// The record of a manual confirmation names its operator in place of a fence device.

const PREFIX = "the word of ";

export function confirmationDevice(who: string): string {
  return `${PREFIX}${who}`;
}

/** Undefined if the record is that of a fence. */
export function confirmerOf(record: {
  readonly device?: string | undefined;
  readonly cause?: { readonly code: string } | undefined;
}): string | undefined {
  return record.cause?.code === "confirmed" ? (record.device?.slice(PREFIX.length) ?? "an operator") : undefined;
}
