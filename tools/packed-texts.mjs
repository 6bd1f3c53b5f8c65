// An AssemblyScript transform that stores the kernels' string literals with one byte per character
// instead of two, because each module has a size limit (test/long/sizes.test.ts). All these
// strings are ASCII, and only replyText() in assembly/kernel/reply.ts reads them.
import { LiteralKind, NodeKind } from "assemblyscript";
import { Transform } from "assemblyscript/transform";

export default class PackedTexts extends Transform {
  afterParse({ sources }) {
    const folder = "assembly/kernel/";
    const ofKernel = sources.filter(({ normalizedPath }) => normalizedPath.startsWith(folder));
    const counts = ofKernel.map(({ statements }) => packAll(statements));
    if (counts.every((count) => count === 0)) throw new Error(`${folder} has no strings to pack`);
  }
}

/** Packs the string literals in a syntax tree, and returns their number. */
function packAll(node) {
  if (typeof node !== "object" || node === null) return 0;
  // These strings name files and imported functions.
  if ([NodeKind.Import, NodeKind.Export, NodeKind.Decorator].includes(node.kind)) return 0;
  if (node.kind === NodeKind.Literal && node.literalKind === LiteralKind.String) {
    node.value = packed(node.value);
    return 1;
  }
  // Skip ranges, which point back to the source and would form a cycle.
  const children = Object.entries(node).filter(([name]) => !/range$/i.test(name));
  return children.reduce((count, [, child]) => count + packAll(child), 0);
}

/** Packs two characters into each 16-bit code unit, padding the last unit with a zero byte. */
function packed(text) {
  if (Buffer.byteLength(text) !== text.length) throw new Error(`a text is not ASCII: ${text}`);
  return Buffer.from(text.length % 2 === 0 ? text : `${text}\0`, "latin1").toString("utf16le");
}
