// Keeps the texts of the kernels with one byte for each letter, where AssemblyScript takes two: each module has a size to keep
// (test/long/package.test.ts). All of them are ASCII, and only replyText() in assembly/kernel/reply.ts reads them.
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
  // A range leads back to its source.
  for (const [name, child] of Object.entries(node)) if (!/range$/i.test(name)) packAll(child);
}

/** Two letters in each unit of 16 bits; a 0 fills the last one. */
function packed(text) {
  if (Buffer.byteLength(text) !== text.length) throw new Error(`a text is not ASCII: ${text}`);
  return Buffer.from(text.length % 2 === 0 ? text : `${text}\0`, "latin1").toString("utf16le");
}
