// Shows the JavaScript for the commands that have run, and how to install Ringlet.

import { useEffect, useRef } from "preact/hooks";

export function CodePane({ program }: { readonly program: string }) {
  const code = useRef<HTMLPreElement>(null);
  useEffect(() => code.current?.scrollTo(0, code.current.scrollHeight), [program]);
  return (
    <details class="card code" open>
      <summary>The same in JavaScript</summary>
      <pre ref={code}>{program}</pre>
      <p class="muted">
        It runs in a page and in Node.js. To install Ringlet, run <code>npm pack</code> in a clone,
        and then <code>npm install /path/to/ringlet-*.tgz</code> in your project.
      </p>
    </details>
  );
}
