/** Stores the view's state in the URL fragment, so that a link opens the same view. */

const readFragment = () => new URLSearchParams(location.hash.slice(1));

/** Return a key's value from the fragment, or "" if it's missing. @param {string} name */
export const urlValue = (name) => readFragment().get(name) ?? "";

/**
 * Set keys in the fragment, leaving other keys unchanged. An empty value removes its key.
 * @param {Record<string, string>} values
 */
export function setUrlValues(values) {
  const params = readFragment();
  for (const [name, value] of Object.entries(values)) {
    if (value) params.set(name, value);
    else params.delete(name);
  }
  if (String(params) !== String(readFragment())) history.replaceState(null, "", `#${params}`);
}
