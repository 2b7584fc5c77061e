/** The operator's field manager name, as it appears in `managedFields`. */
export const fieldManager = 'kvorum-operator';
