// An AssemblyScript transform that stores the kernels' string literals with one byte per character
// instead of two, because each module has a size limit (test/long/sizes.test.ts). All these
// strings are ASCII, and only replyText() in assembly/kernel/reply.ts reads them.
import { LiteralKind, NodeKind } from "assemblyscript";
import { Transform } from "assemblyscript/transform";

export default class PackedTexts extends Transform {
  afterParse({ sources }) {
    for (const { normalizedPath, statements } of sources) {
      if (normalizedPath.startsWith("assembly/kernel/")) packAll(statements);
    }
  }
}

function packAll(node) {
  if (typeof node !== "object" || node === null) return;
  if (node.kind === NodeKind.Import || node.kind === NodeKind.Export) return;
  if (node.kind === NodeKind.Literal && node.literalKind === LiteralKind.String) {
    node.value = packed(node.value);
    return;
  }
  // Skip ranges, which point back to the source and would form a cycle.
  for (const [name, child] of Object.entries(node)) if (!/range$/i.test(name)) packAll(child);
}

/** Packs two characters into each 16-bit code unit, padding the last unit with a zero byte. */
function packed(text) {
  if (Buffer.byteLength(text) !== text.length) throw new Error(`a text is not ASCII: ${text}`);
  return Buffer.from(text.length % 2 === 0 ? text : `${text}\0`, "latin1").toString("utf16le");
}
