// Moves the keyboard focus when its element is removed, such as the login form or the last
// "Load more". A browser would move it to the start of the page.

/** The focus moves to the nearest element that has the attribute data-takes-focus. */
export function retainFocus(root: HTMLElement): void {
  /** The focused element, and then its ancestors. */
  let path: Element[] = [];
  root.addEventListener("focusin", (event) => {
    path = event.composedPath().filter((target) => target instanceof Element);
  });
  // A click on text removes the focus on purpose.
  root.addEventListener("pointerdown", ({ target }) => {
    if (!path[0]?.contains(target as Node)) path = [];
  });
  new MutationObserver(() => {
    if (path[0]?.isConnected !== false) return;
    const ancestors = path.filter((element) => element.isConnected);
    path = [];
    ancestors
      .map((ancestor) => ancestor.querySelector<HTMLElement>("[data-takes-focus]"))
      .find((element) => element !== null)
      ?.focus({ preventScroll: true });
  }).observe(root, { childList: true, subtree: true });
}
