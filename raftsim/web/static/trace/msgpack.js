/** Decodes the subset of MessagePack that commands use. */

const UTF_8 = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

/**
 * Decode a string, integer, boolean, byte array, list, or map. Other types decode to null. Throws unless `bytes`
 * contains exactly one value.
 * @param {Uint8Array} bytes @returns {unknown}
 */
export function decode(bytes) {
  let offset = 0;
  const take = (/** @type {number} */ size) => {
    if (offset + size > bytes.length) throw new RangeError("unexpected end of data");
    offset += size;
    return bytes.subarray(offset - size, offset);
  };
  const skip = (/** @type {number} */ size) => {
    take(size);
    return null;
  };
  /** Read a big-endian integer. Pass -1 as `initial` if the number is negative. */
  const integer = (/** @type {number} */ size, initial = 0) =>
    take(size).reduce((sum, byte) => sum * 256 + byte, initial);
  const text = (/** @type {number} */ size) => UTF_8.decode(take(size));
  const list = (/** @type {number} */ size) => {
    const items = [];
    while (items.length < size) items.push(value());
    return items;
  };
  const map = (/** @type {number} */ size) => {
    const entries = new Map();
    for (let remaining = size; remaining > 0; remaining--) {
      const key = value();
      if (typeof key !== "string" && !(key instanceof Uint8Array))
        throw new TypeError("a map key must be a string or bytes");
      entries.set(key, value());
    }
    return entries;
  };
  /** @returns {unknown} */
  const value = () => {
    const [type] = take(1);
    const size = (/** @type {number} */ first) => 1 << (type - first); // each type is twice as wide as the last
    if (type < 0x80) return type;
    if (type < 0x90) return map(type - 0x80);
    if (type < 0xa0) return list(type - 0x90);
    if (type < 0xc0) return text(type - 0xa0);
    if (type === 0xc0) return null;
    if (type === 0xc1) throw new TypeError("invalid type byte 0xc1");
    if (type < 0xc4) return type === 0xc3;
    if (type < 0xc7) return take(integer(size(0xc4)));
    if (type < 0xca) return skip(1 + integer(size(0xc7)));
    if (type < 0xcc) return skip(4 * size(0xca));
    if (type < 0xd0) return integer(size(0xcc));
    if (type < 0xd4) return integer(size(0xd0), bytes[offset] < 0x80 ? 0 : -1);
    if (type < 0xd9) return skip(1 + size(0xd4));
    if (type < 0xdc) return text(integer(size(0xd9)));
    if (type < 0xde) return list(integer(2 * size(0xdc)));
    if (type < 0xe0) return map(integer(2 * size(0xde)));
    return type - 0x100;
  };
  const result = value();
  if (offset < bytes.length) throw new RangeError("unexpected data after the value");
  return result;
}
