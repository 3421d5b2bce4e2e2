/// The latest denials of a node that is behind, so that the worker can repeat them without asking.
///
/// A flood often asks one question again and again. Without this, it would fill the link, and other callers
/// would be refused. The node does not count a repeated denial. But a denial expires soon, so the node still
/// sees enough of the flood to ban it.
#pragma once

#include "starling_question.h"

enum { starling_denials_max = 256 };

/// All zeros are an empty table. A denial replaces another one with the same place.
typedef struct {
  struct StarlingDenial* places[starling_denials_max];
} StarlingDenials;

/// Ignores an answer that is no denial.
void starling_denials_keep(StarlingDenials* denials, StarlingQuestion* check, const StarlingAnswer* answer);
/// False: the same question has no recent denial. `answer` is valid until the table changes.
bool starling_denials_find(StarlingDenials* denials, StarlingQuestion* check, StarlingAnswer* answer);
void starling_denials_clear(StarlingDenials* denials);
