// The entry point of examples/playground. tools/bundle-console.mjs bundles it with its styles.

import { render } from "preact";
import { openLocal } from "../../runtime/web/local/exports.ts";
import { Problem } from "../parts.tsx";
import { retainFocus } from "../retain-focus.ts";
import { Playground } from "./playground.tsx";

const root = document.getElementById("playground")!;
const page = await open().catch(({ message }: Error) => <Problem text={message} />);
root.replaceChildren();
render(page, root);
retainFocus(root);

/** Opens the persistent database, or one in memory if the browser cannot store it. */
async function open() {
  try {
    return <Playground db={await openLocal({ name: "playground" })} storageError={undefined} />;
  } catch (error) {
    return <Playground db={await openLocal()} storageError={error as Error} />;
  }
}
