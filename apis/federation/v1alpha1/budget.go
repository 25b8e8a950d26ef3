package v1alpha1

// ConditionWithinErrorBudget is present, and False with ReasonBudgetBurns, while the callers in any cluster use up the error
// budget of a RoutingPolicy's service too fast. It does not count for Ready.
const ConditionWithinErrorBudget = "WithinErrorBudget"

// ReasonBudgetBurns is the reason of ConditionWithinErrorBudget.
const ReasonBudgetBurns = "BudgetBurns"
