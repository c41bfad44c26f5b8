/**
 * Declares that a setting (a property, a configuration key, a flag) is accepted for compatibility with DAOS and changes nothing here.
 * `Subject` is what the user gave: the value and the settings beside it.
 */
export interface NoEffect<Subject extends readonly unknown[] = []> {
  /** Why, and what to do instead where there is a way. */
  readonly reason: string;
  /** Present when the setting has an effect in other cases. */
  readonly when?: (...subject: Subject) => boolean;
}

/** The notice for a setting that a user gave, or none when the setting takes effect. `setting` names it as the user does. */
export function noEffectNotices<Subject extends readonly unknown[]>(
  setting: string,
  declared: NoEffect<Subject> | undefined,
  ...subject: Subject
): string[] {
  if (!declared || declared.when?.(...subject) === false) return [];
  return [`${setting} has no effect: ${declared.reason}`];
}
