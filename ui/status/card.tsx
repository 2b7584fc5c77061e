/** A section of the status page, with a title and a short summary. */
import type { ComponentChildren } from 'preact';

export interface CardProps {
  /**
   * Name of the card, used as both its element ID and its CSS class. The stylesheet uses the class to
   * position the card in the page's grid.
   */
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
