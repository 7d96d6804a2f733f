// A guest that fits into a boot sector. It answers each byte on a TCP port with a counter that it keeps in a register,
// and obeys the power button.

export const GUEST_PORT = 7_000;
/** The guest writes "B" there before it powers off. */
export const GOODBYE_FILE = "/run/guest-goodbye";

/** 16-bit x86. SeaBIOS puts the ACPI registers at 0x600. The timer ends each `hlt`. */
const CODE = [
  "ba0206 b80001 ef", // Enables the power button in PM1_EN.
  "31db", // The counter is bx.
  "fb f4", // wait: sti, hlt
  "ba0006 ed f6c401 7515", // Jumps to `off` if PM1_STS shows the button.
  "bafd03 ec a801 74ed", // Jumps to `wait` unless COM1 has a byte.
  "baf803 ec 43", // Reads it, and counts.
  "88d8 ee 88f8 ee ebe0", // Sends bl and bh, and jumps to `wait`.
  "baf802 b042 ee", // off: sends "B" on COM2.
  "ba0406 b80020 ef f4", // Sets SLP_EN in PM1_CNT.
];

export function guestDisk(): Buffer {
  const disk = Buffer.alloc(1024 * 1024);
  disk.write(CODE.join("").replaceAll(" ", ""), "hex");
  disk.write("55aa", 510, "hex");
  return disk;
}

export function guestDefinition(disk: string): string {
  return `<domain type='qemu'>
  <name>guest</name>
  <uuid>5c0e7a52-1d3b-4c57-9a41-0b6f2f8d7e10</uuid>
  <memory unit='MiB'>32</memory>
  <os><type arch='x86_64' machine='pc'>hvm</type></os>
  <features><acpi/></features>
  <devices>
    <disk type='file'><driver type='raw'/><source file='${disk}'/><target dev='vda' bus='virtio'/><readonly/></disk>
    <serial type='tcp'><source mode='bind' host='0.0.0.0' service='${GUEST_PORT}'/><protocol type='raw'/></serial>
    <serial type='file'><source path='${GOODBYE_FILE}'/></serial>
    <controller type='usb' model='none'/>
    <memballoon model='none'/>
  </devices>
</domain>`;
}
