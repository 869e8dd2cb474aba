<?php

declare(strict_types=1);

namespace Quell;

/** The recipient has opted out since `version` was read, or was erased. No topic was turned on. */
final class Conflict extends \RuntimeException
{
}
