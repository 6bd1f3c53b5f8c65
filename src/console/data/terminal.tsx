// A transcript and an input with a history, as in redis-cli.

import type { ComponentChildren } from "preact";
import { useEffect, useRef } from "preact/hooks";
import { useRetained } from "../use-retained.ts";
import type { Entry } from "./command-session.ts";

interface Props {
  /** The text before the first entry. */
  readonly intro: ComponentChildren;
  readonly entries: readonly Entry[];
  /** The earlier lines, oldest first. */
  readonly history: readonly string[];
  readonly prompt: string;
  /** While true, no further line is accepted. */
  readonly isRunning: boolean;
  readonly onRun: (line: string) => void;
  /** Returns the help to show for an unfinished line. */
  readonly hintFor?: (line: string) => ComponentChildren;
  /** Returns the line after the Tab key. If it is unchanged, Tab moves the focus. */
  readonly complete?: (line: string) => string;
  /** Shown between the transcript and the input. */
  readonly children?: ComponentChildren;
}

export function Terminal(props: Props) {
  const { entries, history, isRunning } = props;
  const [line, setLine] = useRetained("command", "");
  /** How many lines back the arrow keys have moved. */
  const back = useRef(0);
  const input = useRef<HTMLInputElement>(null);
  const transcript = useRef<HTMLDivElement>(null);
  const last = entries.at(-1);
  useEffect(() => input.current!.focus({ preventScroll: true }), []);
  // The newest entry stays visible, also when the transcript's size changes.
  useEffect(() => {
    const element = transcript.current!;
    const observer = new ResizeObserver(() => element.scrollTo(0, element.scrollHeight));
    observer.observe(element);
    return () => observer.disconnect();
  }, [last, last?.output]);
  const submit = (event: Event) => {
    event.preventDefault();
    if (isRunning || line.trim() === "") return;
    back.current = 0;
    setLine("");
    props.onRun(line);
  };
  const edit = (event: KeyboardEvent) => {
    if (event.key === "ArrowUp" || event.key === "ArrowDown") {
      const wanted = back.current + (event.key === "ArrowUp" ? 1 : -1);
      back.current = Math.min(Math.max(wanted, 0), history.length);
      setLine(history[history.length - back.current] ?? "");
      event.preventDefault();
    } else if (event.key === "Tab" && !event.shiftKey) {
      const completed = props.complete?.(line) ?? line;
      if (completed !== line) event.preventDefault();
      setLine(completed);
    }
  };
  return (
    <section class="card terminal" aria-label="Command line">
      <div class="transcript" role="log" ref={transcript}>
        <p class="muted">{props.intro}</p>
        {entries.map(({ id, prompt, line, output, isError }) => (
          <div key={id} class="data">
            <span class="muted">{prompt}</span> <strong>{line}</strong>
            <pre class={isError ? "error" : ""}>{output ?? "…"}</pre>
          </div>
        ))}
      </div>
      {props.children}
      <form class="toolbar" onSubmit={submit} aria-busy={isRunning}>
        <span class="data muted">{props.prompt}</span>
        <input
          id="command"
          class="data grows"
          aria-label="Command"
          placeholder="SET greeting hello"
          autocomplete="off"
          autocapitalize="off"
          spellcheck={false}
          data-takes-focus
          ref={input}
          value={line}
          onInput={(event) => setLine(event.currentTarget.value)}
          onKeyDown={edit}
        />
        <button type="submit">Run</button>
      </form>
      {props.hintFor?.(line)}
    </section>
  );
}
