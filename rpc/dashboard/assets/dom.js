// Builds and updates elements. Strings only ever become text nodes and attribute values, never markup.

// Control and bidirectional formatting characters, which could make a label look like another one.
const INVISIBLE = /[\u0000-\u001f\u007f-\u009f\u061c\u200e\u200f\u2028-\u202e\u2066-\u2069]/g;

function printable(value) {
  return String(value).replace(INVISIBLE, (c) => `\\u${c.charCodeAt(0).toString(16).padStart(4, '0')}`);
}

function fill(element, attributes, children) {
  for (const [name, value] of Object.entries(attributes)) {
    if (value != null && value !== false) element.setAttribute(name, printable(value));
  }
  for (const child of children.flat(Infinity)) {
    if (child != null && child !== false) element.append(child instanceof Node ? child : printable(child));
  }
  return element;
}

// Attributes and children that are null, undefined or false are left out. Children may be nested arrays.
export const h = (tag, attributes = {}, ...children) => fill(document.createElement(tag), attributes, children);
export const svg = (tag, attributes, ...children) =>
  fill(document.createElementNS('http://www.w3.org/2000/svg', tag), attributes, children);

// Makes the children of `target` equal to those of `source`. Unlike replacing them, this keeps the focus, the
// selection and scroll positions.
export function patch(target, source) {
  const wanted = [...source.childNodes];
  while (target.childNodes.length > wanted.length) target.lastChild.remove();
  wanted.forEach((next, index) => {
    const current = target.childNodes[index];
    if (!current) {
      target.append(next);
    } else if (current.nodeName !== next.nodeName) {
      current.replaceWith(next);
    } else if (current.nodeType === Node.TEXT_NODE) {
      if (current.data !== next.data) current.data = next.data;
    } else if (!current.isEqualNode(next)) {
      for (const name of current.getAttributeNames()) if (!next.hasAttribute(name)) current.removeAttribute(name);
      for (const { name, value } of next.attributes) current.setAttribute(name, value);
      patch(current, next);
    }
  });
}
