/** A section of the status page, with a title and a short summary. */
import type { ComponentChildren } from 'preact';

export interface CardProps {
  /** Element ID and CSS class, which determines the card's position in the grid. */
  name: string;
  title: string;
  note?: ComponentChildren;
  children: ComponentChildren;
}

export function Card({ name, title, note, children }: CardProps) {
  return (
    <section class={`card ${name}`} id={name} tabindex={-1} aria-labelledby={`${name}-title`}>
      <div class="head">
        <h2 id={`${name}-title`}>{title}</h2>
        <p class="note">{note}</p>
      </div>
      {children}
    </section>
  );
}
